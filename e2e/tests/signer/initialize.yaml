# Creates an empty token on that volume.
apiVersion: v1
kind: Pod
metadata: {name: initialize}
spec:
  restartPolicy: Never
  securityContext: {runAsNonRoot: true, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
  volumes: [{name: tokens, persistentVolumeClaim: {claimName: tokens}}]
  containers:
    - name: initialize
      image: keys:e2e
      command: [/bin/softhsm2-util, --init-token, --free, --label, weft, --pin, "123456", --so-pin, "654321"]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: tokens, mountPath: /tokens}]

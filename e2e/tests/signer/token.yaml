# The PIN and the volume of a token of SoftHSM.
apiVersion: v1
kind: Secret
metadata: {name: pin}
stringData: {pin: "123456"}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: tokens}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 100Mi}}

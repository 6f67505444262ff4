# Finds Helm, a cluster and an engine for .ci/run and .ci/test-all, which source this file in the checkout.
#   HELM, KUBECONFIG  are used if they are set; otherwise the helm and kind of the PATH
#   WEFT_CI_TOOLS     for machines without an image registry: a directory with tools/helm, and
#                     cluster/kind/prepare or cluster/cluster; `shared` beside the checkout by default
# shellcheck shell=bash
ci_tools=$(realpath -m "${WEFT_CI_TOOLS:-../shared}")
if [ -z "${HELM:-}" ] && [ -x "$ci_tools/tools/helm" ]; then
    export HELM=$ci_tools/tools/helm
fi

# Fails if there can be no Docker engine. One that it starts is stopped when the shell exits.
provide_engine() {
    local prepare=$ci_tools/cluster/kind/prepare
    ! docker info &>/dev/null || return 0
    [ -x "$prepare" ] || return 1
    trap '"$ci_tools/cluster/kind/prepare" stop' EXIT
    .ci/stage "set-up of the engine" "$prepare" >/dev/null
}

# Fails if there can be no cluster. Whatever it starts is stopped when the shell exits.
provide_cluster() {
    local prepare=$ci_tools/cluster/kind/prepare cluster=$ci_tools/cluster/cluster environment
    if [ -n "${KUBECONFIG:-}" ]; then
        echo "cluster tests run on the cluster of KUBECONFIG"
    elif [ -x "$prepare" ] && environment=$(.ci/stage "set-up of kind" "$prepare"); then
        # kind and its node image are installed; `make e2e` creates the cluster and deletes it.
        trap '"$ci_tools/cluster/kind/prepare" stop' EXIT
        eval "$environment"
    elif [ -x "$cluster" ]; then
        # A cluster that runs already belongs to somebody: it is used and left running.
        "$cluster" status >/dev/null 2>&1 || trap '"$ci_tools/cluster/cluster" down' EXIT
        # Its CA lacks an extension that Python requires from 3.13 on, so it runs on the system's.
        KUBECONFIG=$(PATH=/usr/bin:$PATH "$cluster" up | tail -n 1) || return
        export KUBECONFIG LOAD_IMAGES="$cluster load"
    else
        command -v kind >/dev/null
    fi
}

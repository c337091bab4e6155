#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Replaces "kubeadm init" on the machines of kubernetes.sh, which have neither a kubelet nor container images. The real kubeadm writes the
# certificates, the kubeconfig files and the API server's manifest. systemd then runs the manifest's command, with the etcd of the test.
set -euo pipefail
version=$(/shared/bin/kubeadm version --output short)

# Runs only the kubeadm phases that match the pattern in $1. The other arguments are passed to kubeadm.
phases() {
    local skipped
    skipped=$(printf '%s\n' preflight certs kubeconfig etcd control-plane kubelet-start wait-control-plane upload-config/{kubeadm,kubelet} \
        upload-certs mark-control-plane bootstrap-token kubelet-finalize addon show-join-command | grep -vxE "$1" | paste -sd,)
    # Without a version, kubeadm would look the latest one up on the internet.
    /shared/bin/kubeadm "${@:2}" --kubernetes-version "$version" --skip-phases "$skipped"
}

phases 'certs|kubeconfig|control-plane' "$@"
options=$(sed -n '/- --etcd-/d; s/^    - --/--/p' /etc/kubernetes/manifests/kube-apiserver.yaml | paste -sd' ')
cat >/etc/systemd/system/kube-apiserver.service <<END
[Service]
ExecStart=/shared/bin/kube-apiserver $options --etcd-servers=http://192.0.2.30:2379
TimeoutStopSec=5
END
systemctl daemon-reload
systemctl start kube-apiserver
# This phase connects to the control-plane endpoint while the API server is still starting.
phases upload-config/kubeadm "$@"
# Wait until the API server is ready, because kubeadm's wait-control-plane phase was skipped.
curl --silent --fail --insecure --retry 60 --retry-delay 1 --retry-all-errors --output /dev/null https://127.0.0.1:6443/readyz

# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Creates the JVM's class data sharing (CDS) archive, which speeds up the start of a node and of the commands. Both the source tree and the
# package use such an archive. Sourced by build.sh.
#
# Training runs of the program record the classes that they load. The archive is built from these lists, so that it covers all the runs.

can_run_node() { ((EUID == 0)) && [[ $(stat -f -c %T /sys/fs/bpf 2>/dev/null) == bpf_fs ]]; }

# Runs the program with the given JDK and class path, and writes the loaded classes to target/archive.classes. It also writes a node's
# classes to node.classes, and those of the other commands to commands.classes. If no node can run on this host, only "weir check" and
# "weir import" are recorded.
record_classes() {
    local TRAINING NODE='' PINS=/sys/fs/bpf/weir-training-$$ status=1
    # Restore the default handling of two signals that this shell may ignore. Under nohup it ignores SIGHUP, but a reload needs that signal.
    # In a background job it ignores SIGINT, but Ctrl-C must stop the program.
    local TRAINED=(env --default-signal=HUP --default-signal=INT "$1/bin/java" "${JVM_OPTIONS[@]}" -cp "$2")
    TRAINING=$(mktemp -d) || return 1 # holds a keyring, so it must be outside the source tree, which another user may own
    : >"$TARGET/training.log"
    : >"$TRAINING/run.classes"
    write_training_files
    mount_bpffs
    if record_command check -c "$TRAINING/weir.edn" && record_command import "$TRAINING/haproxy.cfg" &&
        { ! can_run_node || record_node; }; then
        merge_class_lists "$TRAINING"/*.classes >"$TARGET/archive.classes" &&
            merge_class_lists "$TRAINING"/*-command.classes >"$TARGET/commands.classes" &&
            merge_class_lists "$TRAINING"/{check*,run*}.classes >"$TARGET/node.classes" && status=0
    fi
    rm -r "$TRAINING"
    return "$status"
}

merge_class_lists() { sed '/^#/d; /source:/d; s/ id: [0-9]*$//' "$@" | awk '!seen[$0]++'; }

# Arguments: a JDK, a class path, a class list, the output file, and more JVM options. The heap size is fixed, so that the archive
# does not depend on the memory of the build host. The heap is large enough to avoid garbage collections while the classes load. With
# such collections, two archives that were written under qemu contained different Java objects.
dump_archive() {
    local heap=(-Xms1g -Xmx1g -XX:NewSize=768m -XX:MaxNewSize=768m -XX:MetaspaceSize=512m)
    "$1/bin/java" "${JVM_OPTIONS[@]}" "${heap[@]}" -Xshare:dump -XX:SharedClassListFile="$3" -XX:SharedArchiveFile="$4" \
        "${@:5}" -cp "$2" >"$TARGET/archive.log" 2>&1
}

write_training_files() {
    (umask 077 && head -c 32 /dev/urandom | base64 >"$TRAINING/keyring")
    printf '%s\n' 'listen web' 'bind :80' 'server a 10.0.0.1:80 check' >"$TRAINING/haproxy.cfg"
    training_config "$PINS" ':node-id "training" :bind-address "10.0.0.254"' >"$TRAINING/weir.edn"
    training_config "$PINS-peer" ':node-id "peer" :bind-address "10.0.1.2" :seeds ["10.0.0.254:7946"]' >"$TRAINING/peer.edn"
}

# Arguments: a node's pin path, and its own cluster settings.
training_config() {
    cat <<-EDN
	{:proxies [{:name "web" :listen {:interfaces ["front"] :address "192.0.2.80" :port 80}
	            :source-routes [{:source "10.1.0.0/16" :target "10.0.0.1:80"} {:source "10.2.0.0/16" :target "10.0.0.2:80"}]
	            :default-target [{:ip "10.0.0.1" :port 80 :weight 50} {:ip "10.0.0.2" :port 80 :weight 50}]}
	           {:name "checked" :mode :full-nat :listen {:interfaces ["front"] :address "192.0.2.80" :port 81}
	            :health-check {:type :http :path "/health"} :default-target {:ip "10.0.0.254" :port 9090}}]
	 :settings {:pin-path "$1" :xdp-mode :generic :admin-api {:enabled true} :metrics {:enabled true}
	            :cluster {:enabled true $2 :keyring-file "$TRAINING/keyring"}}}
	EDN
}

# Runs a command and records its classes. If NODE is set, the command runs in that process's network namespace.
record_command() {
    ${NODE:+nsenter --target "$NODE" --net} "${TRAINED[@]}" -XX:DumpLoadedClassList="$TRAINING/$1-$#-command.classes" io.weir.Main "$@" \
        >>"$TARGET/training.log" 2>&1
}

# Starts, reloads and stops a node in a private network namespace. The node does not inherit the build lock (descriptor 9).
record_node() {
    local status=0
    unshare --net sh -ec 'ip link add front type veth peer name back
        ip address add 192.0.2.80/24 dev front; ip address add 10.0.0.254/24 dev front
        ip link set lo up; ip link set front up; ip link set back up
        exec "$@"' - "${TRAINED[@]}" -XX:DumpLoadedClassList="$TRAINING/run.classes" io.weir.Main run -c "$TRAINING/weir.edn" \
        >>"$TARGET/training.log" 2>&1 9>&- &
    NODE=$!
    await_log_line "$NODE" "$TARGET/training.log" " ready: " &&
        { record_peer || say "a node will join its cluster slower, because a training run failed: see $TARGET/training.log"; } &&
        record_command status && record_command top --interval 0.1 && record_command reload &&
        record_command reload --pin-path "$PINS" || status=1
    stop_trained_node "$NODE" "$PINS" && return "$status"
}

# Stops a node and removes its data path. Arguments: the node's process id and its pin path.
stop_trained_node() {
    local NODE='' TRAINED=("${TRAINED[@]}") namespace=/proc/$1/ns/net
    # "weir detach" must run in the node's network namespace, which can outlive the node until its TCP connections time out. Descriptor 8
    # holds the namespace open, and --force ignores the VIP there. Never use the host's namespace, where a real node may be running.
    if [[ -e $namespace ]]; then
        TRAINED=(nsenter --net=/proc/self/fd/8 "${TRAINED[@]}")
    else
        TRAINED=(unshare --net "${TRAINED[@]}") namespace=/dev/null
    fi
    {
        kill -TERM "$1" 2>/dev/null || true
        wait "$1" || true
        record_command detach --force --pin-path "$2"
    } 8<"$namespace"
}

# Lets a second node join the first and leave again, to record the classes for cluster links and replication.
record_peer() {
    local peer status=0
    # shellcheck disable=SC2016 # the inner shell expands $1, which is the first node's process id
    unshare --net sh -ec 'ip link add front type veth peer name peer netns "$1"
        nsenter --target "$1" --net sh -ec "ip address add 10.0.1.1/24 dev peer; ip link set peer up"
        ip address add 10.0.1.2/24 dev front; ip link set lo up; ip link set front up; ip route add default via 10.0.1.1
        shift; exec "$@"' - "$NODE" "${TRAINED[@]}" -XX:DumpLoadedClassList="$TRAINING/run-peer.classes" io.weir.Main \
        run -c "$TRAINING/peer.edn" >"$TRAINING/peer.log" 2>&1 9>&- &
    peer=$!
    await_log_line "$peer" "$TRAINING/peer.log" "this host is ready for the VIPs" || status=1
    stop_trained_node "$peer" "$PINS-peer" || status=1
    sed 's/^/peer: /' "$TRAINING/peer.log" >>"$TARGET/training.log"
    return "$status"
}

# Arguments: a process id, its log file, and the text to wait for. Fails if the process exits, or after a minute.
await_log_line() {
    local tries=0
    until grep -qsF "$3" "$2"; do
        if ! kill -0 "$1" 2>/dev/null || ((tries++ >= 600)); then
            return 1
        fi
        sleep 0.1
    done
}

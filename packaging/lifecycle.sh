# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=sh
# Installs, upgrades and removes the service without interrupting traffic. The Debian maintainer scripts, the rpm scriptlets and the
# tarball's install.sh share these functions. The build copies this file into each of those scripts, because the scripts also run while
# Weir's files are not on the host.
#
#   before the files are written     refuse_if_installed_from_tarball, keep_running_version
#   after the files are written      create_user_and_key, enable_service, activate_service
#   before the files are removed     stop_and_detach, disable_service
#   after the files are removed      clean_up_after_removal, purge

# Defaults, which the scripts of each package format (deb, rpm, tarball) may override.
service_command=systemctl # starts and stops the service
retry_advice=             # how to repeat a failed upgrade
saved_config=             # where the package manager saves a weir.edn that it replaces
running_version=          # recorded in the copy of the previous version

# A copy of the previous version. The weir command runs that copy, except while an upgrade tests the new version ($trial exists).
previous=/usr/lib/weir-previous
trial=/run/weir-trial
grant=/run/systemd/system/weir.service.d/upgrade.conf
own_unit=/etc/systemd/system/weir.service
tarball_files=/usr/lib/weir/tarball-files

systemd_runs() { [ -d /run/systemd/system ]; }

# In a chroot, /sys and /run may be the host's, and the host's data path does not belong to this installation.
in_chroot() {
    if command -v ischroot >/dev/null; then
        ischroot
    else
        systemd-detect-virt --quiet --chroot 2>/dev/null
    fi
}

# Succeeds if the operator's unit overrides the packaged unit and runs another Weir installation, which must be left alone.
unit_is_overridden() { [ -s "$own_unit" ] && ! grep -q /usr/bin/weir "$own_unit"; }

refuse_if_installed_from_tarball() {
    [ -e "$tarball_files" ] || return 0
    echo "weir: Weir is already installed from a tarball: upgrade it with a tarball, or first run '/usr/lib/weir/install.sh --remove'" >&2
    exit 1
}

# Copies the running version to $previous before an upgrade. The weir command runs that copy until activate_service has started the new
# version. If a copy already exists, an earlier upgrade did not finish. That copy is kept, because it is still the version in use. The copy
# does not include the systemd unit and weir-ready, so the new versions of those two are always used.
keep_running_version() {
    [ ! -e "$previous" ] && systemd_runs && systemctl --quiet is-active weir.service || return 0
    copy=$previous.tmp
    # Hard links are fast and take no space, but do not work across file systems.
    copy_program --link 2>/dev/null || copy_program
    # /usr/bin/weir has a line that runs $previous/usr/bin/weir if it exists. Delete that line from the copied script, or the script would
    # run itself forever. Also point its paths into $previous. sed -i writes new files, so the hard-linked originals do not change.
    sed -i -E "\\,$previous,d; s,/usr/(lib|share)/weir/,$previous&,g" "$copy/usr/bin/weir" "$copy/usr/lib/weir/java.options"
    echo "$running_version" >"$copy/version"
    sync --file-system "$copy"
    mv "$copy" "$previous"
}

copy_program() {
    rm -rf "$copy" && mkdir "$copy" && (cd / && cp --archive --parents "$@" usr/bin/weir usr/lib/weir usr/share/weir/lib "$copy")
}

create_user_and_key() {
    systemd-sysusers weir.conf
    if [ ! -e /etc/weir/api-key ]; then
        (umask 027 && head -c 24 /dev/urandom | base64 >/etc/weir/api-key)
        chgrp weir /etc/weir/api-key
    fi
}

# The Debian package uses deb-systemd-helper instead of the next two functions.
enable_service() {
    unit_is_overridden || is_masked || systemctl --quiet --no-reload enable weir.service ||
        echo "weir: the service will not start at boot: fix the error above, then run 'systemctl enable weir'" >&2
}

disable_service() { unit_is_overridden || systemctl --quiet --no-reload disable weir.service || true; }

# Starts the newly installed version. If that fails during an upgrade, rolls back to the previous version. The argument is "install" or
# "upgrade". Exits with 1 if the previous version stays in use.
activate_service() {
    if ! systemd_runs; then
        [ ! -d "$previous" ] || give_up "the previous version stays in use, because the new one cannot be tested without systemd: boot the host"
        return 0
    fi
    systemctl --system daemon-reload
    if unit_is_overridden; then
        rm -rf "$previous"
        echo "weir: the packaged service was not started, because $own_unit overrides it. To switch: systemctl disable --now weir;" \
            "rm $own_unit; systemctl enable --now weir" >&2
        return 0
    fi

    trap 'rm -f "$trial"; revoke_capability' EXIT
    trap 'exit 1' HUP INT TERM
    state=$(systemctl is-active weir.service || true)
    if [ -d "$previous" ]; then
        try_new_version
    elif is_masked; then
        echo "weir: the service was not started, because it is masked: run 'systemctl unmask weir; systemctl enable --now weir'" >&2
    elif would_interrupt_traffic; then
        echo "weir: the service was not started, because it would interrupt this host's traffic: /etc/weir/weir.edn has no proxy, so" \
            "$(config_advice). Then run 'systemctl start weir'" >&2
    elif [ "$1" = install ]; then
        invoke_or_warn start
    elif [ "$state" = inactive ]; then
        stay_stopped
    elif [ "$state" != active ] || weir check -c /etc/weir/weir.edn >/dev/null; then
        invoke_or_warn restart # a failed service may work with the new version
    else
        echo "weir: the service was not restarted: fix /etc/weir/weir.edn, then run 'systemctl restart weir'" >&2
    fi
}

try_new_version() {
    ! is_masked || give_up "the previous version stays in use, because the service is masked: run 'systemctl unmask weir'"
    case $state in
        inactive) give_up "the previous version stays in use, because the new one cannot be tested while the service is stopped:" \
            "run 'systemctl start weir'" ;;
        active) by=$service_command ;;
        *) by=systemctl ;; # deb-systemd-invoke would skip a disabled service
    esac
    touch "$trial"
    weir check -c /etc/weir/weir.edn >/dev/null ||
        give_up "the previous version stays in use, because the new version's 'weir check' failed: fix the errors above"
    ! would_interrupt_traffic ||
        give_up "the previous version stays in use, because /etc/weir/weir.edn has no proxy, so a restart would interrupt" \
            "this host's traffic: $(config_advice)"
    if ! invoke "$by" restart || ! systemctl --quiet is-active weir.service; then
        roll_back
    fi
    mv "$previous" "$previous.tmp" # a half-deleted copy must never be run
    rm -rf "$previous.tmp"
}

roll_back() {
    rm "$trial"
    invoke systemctl restart || give_up "both the new and the previous version failed to start: fix the error in 'journalctl -u weir'"
    give_up "the previous version runs again, because the new one failed to start: fix the error in 'journalctl -u weir'"
}

# Fails the upgrade, so that an upgrade of several hosts stops at this host.
give_up() {
    echo "weir: $*. Then $retry_advice, or install the previous version again" >&2
    exit 1
}

stay_stopped() {
    echo "weir: the service was stopped and stays stopped: start it with 'systemctl start weir'"
    has_other_tables || return 0
    grant_capability "ExecStartPost=+/bin/sh -c 'rm $grant; systemctl --system daemon-reload'"
    trap - EXIT
    echo "weir: the next start gets CAP_SYS_ADMIN to read the previous version's connections: restart the service afterwards to drop it"
}

is_masked() { systemctl is-enabled weir.service 2>/dev/null | grep -q ^masked; }

config_advice() {
    if [ -e "$saved_config" ]; then
        echo "restore your file from $saved_config before the next start or reboot"
    else
        echo "write the running configuration to that file before the next start or reboot"
    fi
}

# Succeeds if a data path is attached but the configuration has no proxy, so that starting the service would interrupt traffic. This happens
# if Weir ran from a source tree, or if the package manager replaced weir.edn with the packaged file.
would_interrupt_traffic() {
    pin_paths | while read -r pins; do
        ls "$pins/links" 2>/dev/null || true
        # On kernels before 6.6, earlier versions of Weir pinned no links for TC, so also check the record in /run/weir.
        grep -s '^interface' "/run/weir/data-paths/$(echo "${pins#/}" | sed 's,/,%2f,g')" || true
    done | grep -q . && [ "$(weir check --has-proxies -c /etc/weir/weir.edn 2>/dev/null)" = false ]
}

# Prints the service's pin paths: the default path, and each existing path that weir.edn or its saved copy names outside a comment.
pin_paths() {
    echo /sys/fs/bpf/weir
    find /sys/fs/bpf -type d -name links ! -path /sys/fs/bpf/weir/links -printf '%h\n' 2>/dev/null | while read -r pins; do
        ! sed 's/;.*//' /etc/weir/weir.edn ${saved_config:+"$saved_config"} 2>/dev/null | grep -qF -e "\"$pins\"" -e "\"$pins/\"" ||
            echo "$pins"
    done
}

# Starts or restarts the service. Arguments: $service_command or systemctl, then start or restart.
invoke() {
    systemctl reset-failed weir.service 2>/dev/null || true # earlier starts count against systemd's limit
    if has_other_tables; then
        grant_capability
        "$1" restart weir.service || return
        set -- "$1" restart
    fi
    revoke_capability
    "$@" weir.service
}

# If there is no version to roll back to, the installation succeeds even if the service does not start.
invoke_or_warn() {
    invoke "$service_command" "$1" ||
        echo "weir: the service failed to start: see 'journalctl -u weir' for the cause, and run 'weir doctor' for advice" >&2
}

# Succeeds if pinned flow tables exist whose layout is from another version.
has_other_tables() {
    own=/usr/lib/weir/tables
    [ ! -d "$previous" ] || [ -e "$trial" ] || own=$previous$own
    pin_paths | while read -r pins; do
        find "$pins" -mindepth 1 -maxdepth 1 -type d ! -name links ! -name "$(cat "$own")" 2>/dev/null || true
    done | grep -q .
}

# Reading another version's tables needs CAP_SYS_ADMIN, so the service gets it for one start. The arguments are extra lines for the unit.
grant_capability() {
    mkdir -p "${grant%/*}"
    printf '%s\n' '[Service]' AmbientCapabilities=CAP_SYS_ADMIN CapabilityBoundingSet=CAP_SYS_ADMIN "$@" >"$grant"
    systemctl --system daemon-reload
}

revoke_capability() {
    [ -e "$grant" ] || return 0
    rm "$grant"
    rmdir --ignore-fail-on-non-empty "${grant%/*}" # the operator may have other drop-in files there
    systemctl --system daemon-reload
}

# Stops the service and detaches the data path. Exits with 1 if 'weir detach' refuses, for example because this host holds the VIPs.
stop_and_detach() {
    ! in_chroot && ! unit_is_overridden || return 0
    was_running=
    if systemd_runs; then
        ! systemctl --quiet is-active weir.service || was_running=yes
        # systemctl fails with 5 if an interrupted installation or removal has left no unit.
        "$service_command" stop weir.service || [ $? = 5 ]
    fi
    if [ -d /sys/fs/bpf/weir ] && ! detach; then
        [ -z "$was_running" ] || systemctl start weir.service # systemctl also starts a service that is not enabled
        echo "weir: the package stays installed, and traffic continues: fix the 'weir detach' error above, then retry the removal" >&2
        exit 1
    fi
}

detach() {
    weir detach || [ $? = 2 ] || return 1
    # 'weir detach' finds the data path through the pin path in weir.edn. It can miss the data path if that file has errors, was replaced,
    # or now names another pin path. So also try every pin path that the service may have used.
    pin_paths | while read -r pins; do
        [ ! -d "$pins/links" ] || weir detach --pin-path "$pins" || exit 1
    done
}

clean_up_after_removal() {
    rm -rf "$previous" "$previous.tmp"
    # Delete the systemd-networkd files that hold a standalone node's VIPs, or each boot would add VIPs that may have moved to another host.
    unit_is_overridden || grep -ls '^Address=' /etc/systemd/network/*.network.d/weir-setup.conf | xargs rm -f
    if ! in_chroot; then
        unit_is_overridden || rm -f /run/weir-vips.* # the records of weir-vips; rpm has no purge that could delete them later
        rm -f "$grant"
        rmdir "${grant%/*}" 2>/dev/null || true
        find /sys/fs/bpf -type d -empty -user weir -delete 2>/dev/null || true # empty custom pin paths
        rmdir /sys/fs/bpf/weir 2>/dev/null || true
    fi
    ! systemd_runs || systemctl --system daemon-reload || true
}

purge() {
    if unit_is_overridden; then
        echo "weir: keeping the keys, the logs and the user weir, because $own_unit runs another Weir installation" >&2
        return 0
    fi
    rm -rf /etc/weir /var/lib/weir /var/log/weir
    rm -f /etc/systemd/network/*.network.d/weir-setup.conf* /etc/systemd/networkd.conf.d/weir-setup.conf*
    in_chroot || rm -rf /run/weir
    userdel weir 2>/dev/null || true
}

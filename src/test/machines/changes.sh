# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Tests configuration changes on a pair with a shared configuration. Each change is one command on one host. Sourced by pair.sh.

serves_second() { echo "$(client http://192.0.2.81/) $(client 'http://[2001:db8::81]/')" | grep -x 'web-1 web-2'; }
served_only_by() { for _ in 1 2 3 4 5 6; do [[ $(client http://192.0.2.80/) == "$1" ]] || return; done; }
is_refused() { ! TIME=1 client http://192.0.2.80/ >/dev/null; }

# Checks that joining with "weir cluster invite" produces the same files as a manual setup. lb-2 was set up manually, so this function
# deletes lb-2's files, lets it join, and compares the new files with the old ones.
join_again() {
    local files=(/etc/weir/weir.edn /etc/weir/keyring /etc/keepalived/keepalived.conf) before
    [[ $(in_machine lb-1 cat "${files[@]:0:2}") == "$(in_machine lb-2 cat "${files[@]:0:2}")" ]] || fail "the hosts have different files"
    before=$(in_machine lb-2 cat "${files[@]:1}")
    in_machine lb-2 rm "${files[@]}"
    in_machine lb-2 sh -c "$(in_machine lb-1 weir cluster invite) --yes" >/dev/null
    [[ $(in_machine lb-2 cat "${files[@]:1}") == "$before" ]] || fail "a host that joins gets other files"
    in_machine lb-2 systemctl restart weir
    await "both hosts are ready again" both_ready
    say "lb-2 has joined by one command"
}

# Runs "weir edit". Arguments: the host, a sed script that edits the configuration, and options for the command.
edit() {
    echo "$2" >"$SHARED/edit.sed"
    in_machine "$1" env 'EDITOR=sed -i -f /shared/edit.sed' weir edit --yes "${@:3}"
}

change_on() {
    in_machine web-2 ip address add 10.0.0.3/24 dev eth1
    in_machine "$1" weir target add web 10.0.0.3:80
    in_machine "$1" weir target weight web 10.0.0.1:80 0
    in_machine "$1" weir target weight web 10.0.0.2:80 0
    served_only_by web-2 || fail "the third server, which alone has a weight, does not get all connections"

    edit "$1" 's|{:name "web"$|& :source-routes [{:source "192.0.2.9/32" :target "10.0.0.1:80"}]|'
    served_only_by web-1 || fail "the tenant does not reach its server"

    edit "$1" 's|{:name "web-v6"|{:name "second" :listen {:address "192.0.2.81" :port 80} :default-target "10.0.0.1:80"}\
  {:name "second-v6" :listen {:address "2001:db8::81" :port 80} :default-target "[2001:db8:1::2]:80"}\
  &|'
    await "the new VIPs answer" serves_second
    ! has_vip "$1" || fail "a new VIP has caused a failover"

    edit "$1" 's|{:name "web" |&:deny ["192.0.2.0/24"] |' --confirm 4
    is_refused || fail "the bad change was not applied"
    in_machine "$1" systemctl restart weir
    await "the bad change has been rolled back automatically" served_only_by web-1
    await "both hosts are ready again" both_ready
    in_machine "$1" weir history
    await "both hosts have the same configuration" in_machine "$1" weir cluster diff
    for lb in lb-1 lb-2; do
        in_machine "$lb" weir doctor >"$SHARED/doctor.log" || fail "after the changes, on $lb: $(<"$SHARED/doctor.log")"
    done
    say "a third server, a weight, a tenant, a second service and a bad change, all made on $1"
}

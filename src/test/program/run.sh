#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Installs Weir's Maven artifact without the launcher. Then runs a separate program that depends on the artifact, in a network namespace.
# Needs root and a JDK 25 in JAVA_HOME.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
weir=$here/../../..
elsewhere=$(mktemp -d)
trap 'rm -rf "$elsewhere"' EXIT

(cd "$weir" && mvn -q -B -ntp install -DskipTests)
version=$(sed -n '0,/<version>/s/.*<version>\(.*\)<\/version>.*/\1/p' "$weir/pom.xml")
cp -r "$here/pom.xml" "$here/src" "$elsewhere/"
(cd "$elsewhere" && mvn -q -B -ntp compile -Dweir.version="$version")
cat >"$elsewhere/web.edn" <<-EDN
	{:proxies [{:name "web" :listen {:interfaces ["front"] :address "192.0.2.80" :port 80}
	            :default-target {:ip "10.0.0.1" :port 80}}]
	 :settings {:pin-path "/sys/fs/bpf/weir-program" :on-stop :detach}}
EDN
unshare --net sh -ec 'ip link add front type veth peer name back; ip link set front up; ip link set back up; exec "$@"' - \
    "$JAVA_HOME/bin/java" --enable-native-access=ALL-UNNAMED -cp "$elsewhere/target/classes:$(<"$elsewhere/target/classpath")" \
    example.Program "$elsewhere/web.edn"

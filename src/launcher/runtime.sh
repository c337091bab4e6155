# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Builds the package's Java runtime for ARCHITECTURE. Sourced by tree.sh.
#
# The runtime comes from the JDK that builds Weir. If that JDK is for another architecture or needs too new a glibc, the Temurin release
# with the same version is downloaded. WEIR_JDK_AMD64 and WEIR_JDK_ARM64 override this choice, with the directory of a JDK or with
# "debian" for Debian 13's OpenJDK.

# The Java modules that the node uses. jdk.crypto.ec is for TLS, and jdk.zipfs for the dashboard's files.
JAVA_MODULES=java.base,java.logging,java.management,java.naming,java.xml,jdk.crypto.ec,jdk.management,jdk.net,jdk.unsupported,jdk.zipfs

# The Debian release that supplies Debian's OpenJDK, and the libraries that a JDK needs to run under qemu.
JDK_SUITE=trixie
EMULATION_LIBRARIES=(libc6 libgcc-s1 libstdc++6 zlib1g)

jdk_override() { printenv "WEIR_JDK_${ARCHITECTURE^^}" || true; }

# Sets JDK to a JDK's directory, and EMULATED to the directory of its libraries if it must run under qemu. The argument is the tree.
choose_jdk() {
    local override release
    override=$(jdk_override)
    if [[ $override == debian ]]; then
        cached "$1.debian-jdk" "$JDK_SUITE" fetch_debian_jdk "$1.debian-jdk"
        JDK=$1.debian-jdk/usr/lib/jvm/java-25-openjdk-$ARCHITECTURE
    elif [[ -n $override ]]; then
        JDK=$(realpath -m "$override")
        if [[ ! -x $JDK/bin/jlink ]] || (($(jdk_version "$JDK") < 25)) || ! is_for_architecture "$JDK/bin/jlink"; then
            die "package: WEIR_JDK_${ARCHITECTURE^^} is '$override', which is not a JDK 25 for $ARCHITECTURE: set it to the directory of one, or to 'debian'"
        fi
    elif [[ -z $(portability_problems "$JAVA_HOME/lib/server") ]]; then
        JDK=$JAVA_HOME
    else
        release=jdk-$(sed -n 's/^JAVA_RUNTIME_VERSION="\([0-9.+]*\).*/\1/p' "$JAVA_HOME/release")
        JDK=$1.temurin
        cached "$JDK" "$release" fetch_temurin "$release"
    fi
    EMULATED=
    if [[ $override == debian || $ARCHITECTURE != "$(host_architecture)" ]]; then
        EMULATED=$1.libraries
        need_packages "qemu-$(processor_of "$ARCHITECTURE")=qemu-user"
        cached "$EMULATED" "$JDK_SUITE ${EMULATION_LIBRARIES[*]}" \
            unpack_debian_packages "$JDK_SUITE" "$ARCHITECTURE" "$EMULATED" "${EMULATION_LIBRARIES[@]}"
    fi
}

fetch_temurin() {
    need_packages curl=curl
    fetch_java "$ARCHITECTURE" "$JDK" "release_name/eclipse/${1/+/%2B}" ||
        die "package: cannot download Temurin $1 for $ARCHITECTURE: set WEIR_JDK_${ARCHITECTURE^^} to the directory of a Temurin 25 for" \
            "$ARCHITECTURE, or to 'debian' for Debian's OpenJDK, whose packages need glibc $DEBIAN_JDK_GLIBC instead of $OLDEST_GLIBC"
}

# The version is not pinned, because Debian removes an OpenJDK from its archive with each quarterly update.
fetch_debian_jdk() {
    local link
    unpack_debian_packages "$JDK_SUITE" "$ARCHITECTURE" "$1" openjdk-25-{jre,jdk}-headless
    find "$1" -type l -lname '/*' | while read -r link; do # the JDK's configuration is in /etc
        ln -sfn "$1$(readlink "$link")" "$link"
    done
}

# Writes HOME/bin/TOOL, a script that runs a JDK's tool under qemu. Arguments: the JDK, TOOL and HOME.
emulate_tool() {
    local command=("qemu-$(processor_of "$ARCHITECTURE")" -L "$EMULATED")
    [[ $ARCHITECTURE != arm64 ]] || command+=(-cpu neoverse-n1) # the default has pointer authentication, which is slow to emulate
    mkdir -p "$3/bin"
    printf '#!/usr/bin/env bash\nexec %s "$@"\n' "$(printf '%q ' "${command[@]}" "$1/bin/$2")" >"$3/bin/$2"
    chmod +x "$3/bin/$2"
}

runtime_checksum() { sha256sum "$JDK/release" "$ROOT/src/launcher/runtime.sh" | sha256sum; }

# Writes the runtime to DIRECTORY/runtime. Uses the chosen JDK's own jlink, because Temurin lacks the jmod files that another JDK's jlink
# would need.
link_runtime() {
    local runtime=$1/runtime tools=$JDK processor
    processor=$(processor_of "$ARCHITECTURE")
    need_packages "$processor-linux-gnu-strip=binutils-${processor/_/-}-linux-gnu"
    say "linking the Java runtime for $ARCHITECTURE${EMULATED:+ under emulation, which takes minutes}"
    if [[ -n $EMULATED ]]; then
        emulate_tool "$JDK" jlink "$1"
        tools=$1
    fi
    "$tools/bin/jlink" -J-XX:+UseSerialGC -J-XX:TieredStopAtLevel=1 --add-modules "$JAVA_MODULES" --strip-java-debug-attributes \
        --no-header-files --no-man-pages --output "$runtime" >&2 || die "package: jlink of $JDK failed: see its errors above"
    rm -f "$runtime"/bin/{keytool,rmiregistry,jrunscript} "$runtime"/lib/{classlist,jrt-fs.jar}
    find "$runtime" -name '*.debuginfo' -delete # from Debian's OpenJDK
    chmod -R u+w,go-w "$runtime"
    elf_files "$runtime" | xargs -d '\n' "$processor-linux-gnu-strip" --strip-unneeded
}

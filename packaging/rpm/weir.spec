# SPDX-License-Identifier: Apache-2.0
# Packs a finished installation tree. src/launcher/formats/rpm.sh defines the weir_ macros and lists the files.

# The tree may be for another architecture, and the class archive is only valid for unchanged jars, so rpm must not process any file.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none

Name:           weir
Version:        %{weir_version}
Release:        1
Summary:        Layer-4 load balancer that keeps connections when a host dies
# Weir's own license. The file "copyright" has those of the bundled software.
License:        Apache-2.0
Group:          System Environment/Daemons
Packager:       %{weir_maintainer}

# Automatic dependencies would offer the private libraries to other packages.
AutoReqProv:    no
Requires:       %{weir_libraries}
Requires:       bash, coreutils, findutils, grep, iproute, iputils, sed, systemd, util-linux
Requires(pre):  coreutils, sed
Requires(post): coreutils, findutils, grep, sed, systemd
Requires(preun): coreutils, findutils, grep, sed, systemd
Requires(postun): coreutils, findutils, grep
Recommends:     keepalived, openssl-libs
# weir-vips announces IPv6 addresses with perl.
Recommends:     perl-interpreter, perl(Socket)
Suggests:       bird

%description
Weir spreads TCP and UDP connections over backends inside the kernel (XDP
and TC). Established connections keep their backend when the configuration
changes, when the service is stopped or killed, and, with two or more nodes
in a cluster, when a host dies.

The package includes its own Java runtime and libbpf.

%install
cp -a "%{weir_tree}/." "%{buildroot}"

# $1 is the number of installed versions after the step. An upgrade runs the new version's pre and post, and then the old version's preun
# and postun, which must therefore do nothing unless $1 is 0.
%pre
set -e
. packaging/lifecycle.sh
refuse_if_installed_from_tarball
[ "$1" = 1 ] || keep_running_version

%post
set -e
. packaging/lifecycle.sh
# rpm only warns when this scriptlet fails, and records the new version as installed. The previous version still stays in use.
retry_advice="retry with 'dnf reinstall' and the new package's file"
saved_config=/etc/weir/weir.edn.rpmsave
create_user_and_key
if [ "$1" = 1 ]; then
    enable_service
    activate_service install
else
    activate_service upgrade
fi

%preun
set -e
[ "$1" = 0 ] || exit 0
. packaging/lifecycle.sh
saved_config=/etc/weir/weir.edn.rpmsave
stop_and_detach
disable_service

%postun
set -e
[ "$1" = 0 ] || exit 0
. packaging/lifecycle.sh
clean_up_after_removal

%files -f %{weir_files}

%changelog
* %{weir_date} %{weir_maintainer} - %{version}-%{release}
- See CHANGELOG.md in the source.

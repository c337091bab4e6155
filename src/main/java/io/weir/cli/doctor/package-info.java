/**
 * The checks of {@code weir doctor}, one class per subject. {@code weir check} and {@code weir status} use some of them
 * too. The checks read the host's settings, the pinned BPF maps and keepalived.conf, and connect to backends and peers.
 * They change nothing. They use a running node's admin API only to get the results of health checks.
 */
package io.weir.cli.doctor;

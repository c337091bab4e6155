/**
 * The checks of {@code weir doctor}, one class per subject. {@code weir check} and {@code weir status} use some of them
 * too. They read the host's settings, the pinned BPF maps and keepalived.conf, and connect to backends and peers. They
 * change nothing. Only the results of health checks come from the admin API of a running node.
 */
package io.weir.cli.doctor;

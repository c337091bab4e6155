/**
 * The checks of {@code weir doctor}, a class for each subject, and what {@code weir check} and {@code weir status} find out
 * in the same way. They read the host, the pins and keepalived's file, call backends and peers, and change nothing.
 * They need no running node.
 */
package io.weir.cli.doctor;

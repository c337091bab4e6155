/**
 * The checks of {@code weir doctor}, a class for each subject. They read the host, the pins and keepalived's file, call backends and
 * peers, and change nothing. They need no running node.
 */
package io.weir.doctor;

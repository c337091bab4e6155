/**
 * Calls to libc, libbpf and libcrypto through the Foreign Function and Memory API. Every failure is a {@link
 * io.weir.linux.KernelException} with its errno. These packages know nothing about Weir.
 */
package io.weir.linux;

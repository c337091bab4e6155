/** Shared test utilities: skip conditions, a compiler for BPF programs, network namespaces, and fakes. */
package io.weir.testing;

/**
 * Packet generators for tests and benchmarks, built on XDP programs that write and send frames. This package may depend
 * on the {@code libbpf} bindings and on the shared test utilities.
 */
package io.weir.traffic;

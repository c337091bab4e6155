/**
 * Benchmarks that compare Weir with other load balancers in the same run, and report the results as text and JSON. They
 * include a packet generator, and a minimal BPF load balancer (the prototype) as a baseline. This package may depend on
 * all other packages.
 */
package io.weir.bench;

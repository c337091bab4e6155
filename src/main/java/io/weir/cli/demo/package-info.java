/**
 * {@code weir demo}: runs a client, a load balancer and three servers in separate network namespaces, and checks real
 * connections. Owns all resources named {@code weir-demo*}. Runs {@code ip}, {@code nsenter} and {@code weir}.
 */
package io.weir.cli.demo;

/**
 * Implements {@code weir demo}, which tests real connections between a client, a load balancer and three servers in
 * separate network namespaces. The demo owns all resources named {@code weir-demo*}.
 */
package io.weir.cli.demo;

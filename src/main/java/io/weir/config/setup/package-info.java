/**
 * Generates the configuration files of a load balancer from a few answers and from the host's interfaces and routes.
 */
package io.weir.config.setup;

/**
 * Generates the configuration files of a load balancer. The inputs are the operator's choices, such as VIPs and
 * backends, and the host's interfaces and routes.
 */
package io.weir.config.setup;

/** The files of a load balancer, or of one of a pair, made from a few answers and from what the host itself tells. */
package io.weir.config.setup;

/**
 * Load-balancing decisions as pure functions: effective weights, health, circuit breakers, drains, slow start, least
 * connections, Maglev tables, and the merging of target states from several nodes. This package depends only on the
 * model. It has no clock, no kernel access and no mutable state. Time is an argument, in milliseconds.
 */
package io.weir.policy;

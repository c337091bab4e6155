/**
 * Computes the image of the data path from the state: weights, Maglev tables, and the numbers of proxies, groups and
 * targets, which stay the same while connections depend on them. The functions are pure and incremental: with a
 * thousand proxies and ten thousand source routes, a change takes 2 ms, and a full plan 50 ms.
 */
package io.weir.engine.plan;

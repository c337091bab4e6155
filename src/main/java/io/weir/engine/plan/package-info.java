/**
 * Computes what the BPF maps should contain. The computation is incremental and has no side effects. Ids in the maps,
 * such as a target's index, stay the same while connections depend on them. With 1,000 proxies and 10,000 source
 * routes, a change takes 2 ms and a full run 50 ms.
 */
package io.weir.engine.plan;

/** Computes what the BPF maps should contain. The computation is incremental and has no side effects. */
package io.weir.engine.plan;

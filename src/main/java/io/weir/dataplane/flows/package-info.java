/** Java access to the BPF flow table and its events. */
package io.weir.dataplane.flows;

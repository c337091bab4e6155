/**
 * A reference model of the data path in plain Java. It is slow and simple, and shares no code with the BPF programs.
 * Given the same random packet sequences, the model and the programs must produce the same actions, bytes, counters and
 * tables.
 */
package io.weir.packet.model;

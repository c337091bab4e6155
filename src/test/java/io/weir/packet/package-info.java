/**
 * Tests the real BPF programs packet by packet. This package contains a frame writer and parser, a network namespace
 * with routes and neighbours, and table-driven test cases ("rows") for every action and reason code. {@code
 * packet.model} compares the programs with a reference model on random packets.
 */
package io.weir.packet;

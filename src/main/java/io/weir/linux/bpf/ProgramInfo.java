package io.weir.linux.bpf;

/** The id and name of a loaded BPF program. The kernel truncates the name to 15 characters. */
public record ProgramInfo(int id, String name) {}

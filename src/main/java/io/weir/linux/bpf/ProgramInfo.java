package io.weir.linux.bpf;

/** A program in the kernel, which keeps 15 characters of its name. */
public record ProgramInfo(int id, String name) {}

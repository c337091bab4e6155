package io.weir.linux.bpf;

/**
 * The properties of a program in the kernel.
 *
 * @param type BPF_PROG_TYPE_* of linux/bpf.h
 * @param id the program's id
 * @param name up to 15 characters
 * @param tag hash of its instructions, hexadecimal
 */
public record ProgramInfo(int type, int id, String name, String tag) {}

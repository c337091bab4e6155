package io.weir.testing;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The functions of a compiled BPF object, read from its ELF file (elf(5), 64 bits, little-endian). */
public final class BpfElf {

    private static final int INSTRUCTION_BYTES = 8;
    private static final int SECTION_BYTES = 64;
    private static final int SYMBOL_BYTES = 24;
    private static final int RELOCATION_BYTES = 16;
    private static final int SHT_SYMTAB = 2;
    private static final int SHT_REL = 9;
    private static final int STT_FUNC = 2;

    /** BPF instruction opcodes, as defined in RFC 9669. */
    private static final int CALL = 0x85;

    private static final int LOAD_WIDE = 0x18;
    private static final int MOVE_REGISTER = 0xbf;

    /**
     * Marks a call to another BPF function, as opposed to a kernel helper. This value appears in the source register
     * field of the call instruction.
     */
    private static final int PSEUDO_CALL = 1;

    private final ByteBuffer file;
    private final List<Section> sections;
    private final List<Symbol> symbols = new ArrayList<>();

    /**
     * Caches the ELF relocations. The outer key is a section index. The inner map gives the symbol that is referenced
     * at each offset in that section.
     */
    private final Map<Integer, Map<Integer, Symbol>> relocations = new HashMap<>();

    private record Section(int name, int type, int offset, int size, int link, int info) {}

    private record Symbol(String name, int type, int section, int value, int size) {}

    /** An eight-byte BPF instruction, or one half of a 16-byte instruction. RFC 9669 defines the fields. */
    public record Instruction(int opcode, int destination, int source, int offset, int immediate) {}

    /**
     * A function in the ELF file.
     *
     * @param isProgram whether the function is an entry point that the kernel calls, rather than a subprogram
     * @param start the function's offset in its section
     */
    public record Function(String name, boolean isProgram, int section, int start, int size) {}

    public BpfElf(byte[] elf) {
        file = ByteBuffer.wrap(elf).order(ByteOrder.LITTLE_ENDIAN);
        sections = IntStream.range(0, file.getShort(0x3c))
                .map(index -> file.getInt(0x28) + index * SECTION_BYTES)
                .mapToObj(offset -> new Section(
                        file.getInt(offset),
                        file.getInt(offset + 4),
                        file.getInt(offset + 24),
                        file.getInt(offset + 32),
                        file.getInt(offset + 40),
                        file.getInt(offset + 44)))
                .toList();
        Section table = sections.stream()
                .filter(section -> section.type() == SHT_SYMTAB)
                .findFirst()
                .orElseThrow();
        for (int offset = table.offset(); offset < table.offset() + table.size(); offset += SYMBOL_BYTES) {
            symbols.add(new Symbol(
                    string(table.link(), file.getInt(offset)),
                    file.get(offset + 4) & 0xf,
                    file.getShort(offset + 6),
                    file.getInt(offset + 8),
                    file.getInt(offset + 16)));
        }
    }

    public List<Function> functions() {
        return symbols.stream()
                .filter(symbol -> symbol.type() == STT_FUNC)
                .map(this::function)
                .toList();
    }

    private Function function(Symbol symbol) {
        return new Function(symbol.name(), !isText(symbol.section()), symbol.section(), symbol.value(), symbol.size());
    }

    public List<Instruction> instructions(Function function) {
        return IntStream.range(0, function.size() / INSTRUCTION_BYTES)
                .map(index -> position(function) + index * INSTRUCTION_BYTES)
                .mapToObj(offset -> new Instruction(
                        file.get(offset) & 0xff,
                        file.get(offset + 1) & 0xf,
                        file.get(offset + 1) >> 4 & 0xf,
                        file.getShort(offset + 2),
                        file.getInt(offset + 4)))
                .toList();
    }

    /** The functions that a function calls or passes as callbacks. */
    public List<Function> callees(Function function) {
        List<Instruction> code = instructions(function);
        List<Function> callees = new ArrayList<>();
        for (int index = 0; index < code.size(); index++) {
            Instruction instruction = code.get(index);
            int offset = function.start() + index * INSTRUCTION_BYTES;
            if (instruction.opcode() == CALL && instruction.source() == PSEUDO_CALL) {
                // Find the called function. If the call has an ELF relocation, its immediate operand is relative to the
                // relocation's symbol. Otherwise the operand is relative to the call instruction.
                Symbol base =
                        relocation(function.section(), offset).orElse(new Symbol("", 0, function.section(), offset, 0));
                callees.add(
                        functionAt(base.section(), base.value() + (instruction.immediate() + 1) * INSTRUCTION_BYTES));
            } else if (instruction.opcode() == LOAD_WIDE) {
                relocation(function.section(), offset)
                        .filter(base -> isText(base.section()))
                        .ifPresent(base ->
                                callees.add(functionAt(base.section(), base.value() + instruction.immediate())));
            }
        }
        return callees.stream().distinct().toList();
    }

    /**
     * Returns a copy of the object in which the named program is invalid. The program's first instruction reads the
     * uninitialized register r9, so every verifier rejects it.
     */
    public byte[] withInvalidProgram(String name) {
        Function program = functions().stream()
                .filter(function -> function.name().equals(name))
                .findFirst()
                .orElseThrow();
        return ByteBuffer.wrap(file.array().clone())
                .put(position(program), new byte[] {(byte) MOVE_REGISTER, (byte) 0x90, 0, 0, 0, 0, 0, 0})
                .array();
    }

    private int position(Function function) {
        return sections.get(function.section()).offset() + function.start();
    }

    private Function functionAt(int section, int start) {
        return symbols.stream()
                .filter(symbol -> symbol.type() == STT_FUNC && symbol.section() == section && symbol.value() == start)
                .map(this::function)
                .findFirst()
                .orElseThrow();
    }

    private Optional<Symbol> relocation(int section, int offset) {
        return Optional.ofNullable(
                relocations.computeIfAbsent(section, this::readRelocations).get(offset));
    }

    private Map<Integer, Symbol> readRelocations(int section) {
        return sections.stream()
                .filter(table -> table.type() == SHT_REL && table.info() == section)
                .flatMapToInt(table -> IntStream.iterate(
                        table.offset(),
                        offset -> offset < table.offset() + table.size(),
                        offset -> offset + RELOCATION_BYTES))
                .boxed()
                .collect(Collectors.toMap(file::getInt, offset -> symbols.get(file.getInt(offset + 12))));
    }

    private boolean isText(int section) {
        return string(file.getShort(0x3e), sections.get(section).name()).equals(".text");
    }

    private String string(int table, int index) {
        int start = sections.get(table).offset() + index;
        int end = start;
        while (file.get(end) != 0) {
            end++;
        }
        return new String(file.array(), start, end - start, StandardCharsets.US_ASCII);
    }
}

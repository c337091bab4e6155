package io.weir.linux.bpf;

import java.util.List;

/**
 * One BTF type.
 *
 * @param sizeOrType the size in bytes, or the id of the referenced type, depending on {@code kind}
 * @param count an array's length
 * @param members the fields, enum constants or variables. Field offsets are in bits
 */
record BtfType(int kind, String name, int sizeOrType, int count, List<Member> members) {

    static final int VOID = 0;
    static final int INT = 1;
    static final int POINTER = 2;
    static final int ARRAY = 3;
    static final int STRUCT = 4;
    static final int UNION = 5;
    static final int ENUM = 6;
    static final int TYPEDEF = 8;
    static final int VOLATILE = 9;
    static final int CONST = 10;
    static final int RESTRICT = 11;
    static final int FUNCTION_PROTOTYPE = 13;
    static final int VARIABLE = 14;
    static final int SECTION = 15;
    static final int DECLARATION_TAG = 17;
    static final int TYPE_TAG = 18;
    static final int ENUM64 = 19;

    record Member(String name, int type, long value) {}

    boolean isEnum() {
        return kind == ENUM || kind == ENUM64;
    }

    boolean isAlias() {
        return kind == TYPEDEF || kind == VOLATILE || kind == CONST || kind == RESTRICT || kind == TYPE_TAG;
    }
}

package io.weir.linux.bpf;

import java.util.List;

/**
 * One raw entry of the BTF type section.
 *
 * @param kind a BTF_KIND_* constant
 * @param sizeOrType the size in bytes. For a pointer, alias or array, it is the id of the underlying type instead
 * @param count the number of array elements
 * @param members a struct's fields (with bit offsets), an enum's constants, or a section's variables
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

package io.weir.linux.bpf;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.testing.Clang;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

class BtfTest {

    private static final int QUEUE = 22; // BPF_MAP_TYPE_QUEUE

    private static byte[] elf = {};

    @BeforeAll
    static void compile() {
        elf = Clang.compileBpf(LibbpfTest.source());
    }

    @Test
    void the_size_and_field_offsets_of_a_struct_are_read_from_btf() {
        Btf.Struct shape = Btf.ofObject(elf).struct("shape").orElseThrow();
        assertThat(shape.size()).isEqualTo(32);
        assertThat(shape.fields())
                .containsExactly(
                        new Btf.Field("area", 0, 8, 1, false, Optional.empty()),
                        new Btf.Field("corners", 8, 8, 2, false, Optional.of("point")),
                        new Btf.Field("kind", 24, 2, 1, false, Optional.empty()),
                        new Btf.Field("pad", 26, 2, 3, false, Optional.empty()));
    }

    @Test
    void big_endian_fields_are_recognized_by_their_type_name() {
        Btf types = Btf.ofObject(Clang.compileBpf("""
                #include <linux/types.h>
                struct endpoint {
                    const __be32 address[4];
                    __be16 port;
                    __u16 weight;
                } endpoint;
                """));
        assertThat(types.struct("endpoint").orElseThrow().fields())
                .containsExactly(
                        new Btf.Field("address", 0, 4, 4, true, Optional.empty()),
                        new Btf.Field("port", 16, 2, 1, true, Optional.empty()),
                        new Btf.Field("weight", 18, 2, 1, false, Optional.empty()));
    }

    @Test
    void the_names_and_values_of_enum_constants_are_read() {
        assertThat(Btf.ofObject(elf).enumeration("colour")).contains(Map.of("COLOUR_RED", 1L, "COLOUR_BLUE", 7L));
        assertThat(Btf.ofObject(elf).enumeration("no_such")).isEmpty();
    }

    @Test
    void bpf_map_declarations_are_read_from_btf() {
        assertThat(Btf.ofObject(elf).maps())
                .contains(
                        new Btf.MapDeclaration("shapes", MapInfo.HASH, Optional.empty(), 4, Optional.of("shape"), 32),
                        new Btf.MapDeclaration("waiting", QUEUE, Optional.empty(), 0, Optional.of("point"), 8),
                        new Btf.MapDeclaration("numbers", MapInfo.ARRAY, Optional.empty(), 4, Optional.empty(), 4))
                .hasSize(6);
    }

    @Test
    void a_damaged_elf_object_is_refused() {
        assertThatThrownBy(() -> Btf.ofObject(new byte[100])).hasMessageContaining("not an ELF");
        assertThatThrownBy(() -> Btf.ofObject(java.util.Arrays.copyOf(elf, 600)))
                .isInstanceOf(IllegalArgumentException.class);
    }
}

package io.weir.linux;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PermissionAdviceTest {

    private static final String HOST_USER_NAMESPACE = "user:[4026531837]";

    @ParameterizedTest(name = "{0}")
    @CsvSource(
            delimiter = '|',
            value = {
                "root                                 | 000001ffffffffff | " + HOST_USER_NAMESPACE + "        | true",
                "root without CAP_SYS_RESOURCE        | 000001fffeffffff | " + HOST_USER_NAMESPACE + "        | true",
                "only the three needed capabilities   | 000000c000001000 | " + HOST_USER_NAMESPACE + "        | true",
                "an old kernel's CAP_SYS_ADMIN        | 0000000000201000 | " + HOST_USER_NAMESPACE + "        | true",
                "nobody                               | 0000000000000000 | " + HOST_USER_NAMESPACE + "        | false",
                "CAP_PERFMON is missing               | 0000008000001000 | " + HOST_USER_NAMESPACE + "        | false",
                "CAP_NET_ADMIN is missing             | 000000c000000000 | " + HOST_USER_NAMESPACE + "        | false",
                "root in a user namespace             | 000001ffffffffff | user:[4026532201] | false"
            })
    void a_permission_error_mentions_capabilities_only_if_the_process_lacks_them(
            String description, String effectiveMask, String userNamespace, boolean isCapable) {
        boolean isDetected =
                PermissionAdvice.hasCapabilities(List.of("Name:\tjava", "CapEff:\t" + effectiveMask), userNamespace);

        assertThat(PermissionAdvice.advice(isDetected))
                .isEqualTo(isCapable ? PermissionAdvice.REFUSED : PermissionAdvice.MISSING);
    }
}

package dlog.testing;

import dlog.DLogClient;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * A JUnit 6 extension that supplies parameters of the types {@link DLogClient} and {@link TestNode}. Use it with
 * {@code @ExtendWith(DLogExtension.class)}. Each test gets an empty node, unless a constructor or a BeforeAll method
 * has requested one, which the tests of its class then share.
 */
public final class DLogExtension implements ParameterResolver {
    private final Map<String, String> settings;
    private final UnaryOperator<DLogClient.Builder> configure;

    /** Uses the default settings. */
    public DLogExtension() { this(Map.of(), builder -> builder); }

    /** Takes node settings and a function that configures the client, for use with {@code @RegisterExtension}. */
    public DLogExtension(Map<String, String> settings, UnaryOperator<DLogClient.Builder> configure) {
        this.settings = Map.copyOf(settings);
        this.configure = configure;
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        Class<?> type = parameter.getParameter().getType();
        return type == DLogClient.class || type == TestNode.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        // The store closes its values in reverse order, so the client can flush before the node stops.
        var store = context.getStore(ExtensionContext.Namespace.create(this));
        var node = store.computeIfAbsent("node", _ -> TestNode.start(settings), TestNode.class);
        if (parameter.getParameter().getType() == TestNode.class) return node;
        return store.computeIfAbsent("client", _ -> configure.apply(node.client()).connect(), DLogClient.class);
    }
}

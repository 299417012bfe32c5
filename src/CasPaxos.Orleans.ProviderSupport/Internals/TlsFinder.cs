using System.Reflection;
using Microsoft.AspNetCore.Connections;

namespace CasPaxos.Orleans;

/// <summary>
/// Tells whether a port demands TLS. <c>UseTls</c> leaves no options behind, only a step in the pipeline of its
/// connections.
/// </summary>
internal sealed class TlsFinder(IServiceProvider services) : IConnectionBuilder
{
    private const BindingFlags Any = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance;

    private bool _hasTls;

    public IServiceProvider ApplicationServices => services;

    public static bool IsIn(IServiceProvider services, Action<IConnectionBuilder> configure)
    {
        var pipeline = new TlsFinder(services);
        configure(pipeline);
        return pipeline._hasTls;
    }

    /// <summary>Orleans adds a middleware as a closure over it.</summary>
    public IConnectionBuilder Use(Func<ConnectionDelegate, ConnectionDelegate> middleware)
    {
        _hasTls |= middleware.Target is { } closure && closure.GetType().GetFields(Any)
            .Any(field => field.GetValue(closure)?.GetType().FullName == OrleansInternals.TlsMiddleware);
        return this;
    }

    public ConnectionDelegate Build() => static _ => Task.CompletedTask;
}

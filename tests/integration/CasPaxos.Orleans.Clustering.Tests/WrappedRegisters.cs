using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.Logging.Abstractions;

namespace CasPaxos.Orleans;

/// <summary>Registers that own their host, with a test's wrapper around each acceptor.</summary>
internal sealed class WrappedRegisters(RegisterHost host, Func<IAcceptor, IAcceptor>? wrap)
    : DirectRegisters(host, host.Options), IAsyncDisposable
{
    public static RegisterHost HostOf(
        DirectRegisterOptions options, Func<IAcceptor, IAcceptor>? wrap, IServiceProvider services)
    {
        RegisterHost? host = null;
        var wrapped = options.ToHostOptions("test") with { Connect = () => new WrappedRegisters(host!, wrap) };
        return host = new RegisterHost(wrapped, services, NullLogger.Instance);
    }

    public Task StartAsync() => Host.StartAsync();

    public ValueTask DisposeAsync()
    {
        Host.Dispose();
        return ValueTask.CompletedTask;
    }

    protected override IAcceptor Reach(Configuration configuration, int slot, int stripe, OpenedSlot store) =>
        wrap?.Invoke(store.Acceptor) ?? store.Acceptor;
}

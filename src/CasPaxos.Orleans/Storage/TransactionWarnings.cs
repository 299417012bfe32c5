using CasPaxos.Orleans.Guarding;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Storage;

/// <summary>Stops the start, or warns, if transactions on a storage are less safe than they seem.</summary>
internal sealed partial class TransactionWarnings(IServiceProvider services, string name)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private readonly ILogger _logger = services.GetRequiredService<ILogger<TransactionWarnings>>();
    private bool _participates;

    /// <summary>Adds the guard and its warnings. A storage can be added twice.</summary>
    public static void AddTo(IServiceCollection services, string name)
    {
        TransactionGuard.AddTo(services, expectsStorage: true).AddStorage(provider =>
            provider.GetRequiredService<IOptionsMonitor<CasPaxosGrainStorageOptions>>().Get(name).GuardTransactions);
        Probing.OrleansProbe.AddTo(services, new());
        services.TryAddKeyedSingleton(name, (provider, _) => new TransactionWarnings(provider, name));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            provider => provider.GetRequiredKeyedService<TransactionWarnings>(name));
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        if (!Interlocked.Exchange(ref _participates, true))
        {
            Check(services.GetRequiredService<IOptionsMonitor<CasPaxosGrainStorageOptions>>().Get(name));
        }
    }

    /// <exception cref="OrleansConfigurationException">The guard is wanted, but does not fit Orleans.</exception>
    public void Check(CasPaxosGrainStorageOptions options)
    {
        if (services.GetService<TransactionGuard>() is not { HasTransactions: true } guard)
        {
            return;
        }

        var orleans = services.GetService<LoadedOrleans>() ?? new();
        if (options.GuardTransactions && TransactionGuard.FindProblem(orleans) is { } problem)
        {
            throw new OrleansConfigurationException(
                $"The storage '{name}' cannot guard transactions on Orleans {orleans.Version}. {problem} Use " +
                $"version {OrleansCheck.Tested} of all packages of Orleans, also of Microsoft.Orleans.Transactions, " +
                $"or a newer CasPaxos.Orleans. To start anyway, set {nameof(options.GuardTransactions)} to false. " +
                "Orleans can then apply a transaction to only some of its grains.");
        }

        if (options.GuardTransactions && DrainInternals.FindMissing(orleans) is [_, ..] missing)
        {
            guard.IsUndrained = true;
            LogUndrained(name, string.Join(", ", missing), OrleansCheck.Tested);
        }

        if (!options.SealedReads)
        {
            LogUnsealed(name);
        }
    }

    [LoggerMessage(4041, LogLevel.Warning,
        "Storage {Name} has SealedReads = false, and this silo uses transactions. If the storage has transactional " +
        "states, a transaction can be applied to only some of its grains. Remove the setting.")]
    private partial void LogUnsealed(string name);

    [LoggerMessage(4050, LogLevel.Warning,
        "Storage {Name}: its transactions stay atomic, but a deactivation aborts them and can take minutes, because " +
        "Orleans lacks {Missing}. Use version {Tested} of all packages of Orleans, or a newer CasPaxos.Orleans.")]
    private partial void LogUndrained(string name, string missing, string tested);
}

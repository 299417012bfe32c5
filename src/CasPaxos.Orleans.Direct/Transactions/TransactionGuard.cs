using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Direct.Transactions;

/// <summary>
/// Adds the guard that keeps Orleans' transactions whole. It does nothing until a grain has a transactional state, so
/// it does not matter whether, or when, the application adds transactions.
/// </summary>
/// <remarks>
/// The assembly of transactions may be missing or of another version. So only methods that are never inlined name its
/// types, and they run only if <see cref="Mismatch"/> is null.
/// </remarks>
internal sealed class TransactionGuard(IServiceCollection services)
{
    private const string StateFactory = "Orleans.Transactions.Abstractions.ITransactionalStateFactory";

    private static readonly string? Mismatch = FindMismatch();

    private ServiceDescriptor? _factory;
    private volatile bool _wasResolved;

    /// <summary>Ask it when the services are complete.</summary>
    public bool HasTransactions => services.Any(static service => service.ServiceType.FullName == StateFactory);

    /// <summary>Each call puts the guard around the factory that the application has added since.</summary>
    /// <param name="services">The services of a silo.</param>
    /// <param name="expectsStorage">
    /// True to add Orleans' factory if there is none yet. A later <c>TryAdd</c> of the application then adds nothing,
    /// so providers that bring no storage do not do it.
    /// </param>
    public static void AddTo(IServiceCollection services, bool expectsStorage)
    {
        services.TryAddSingleton(new TransactionGuard(services));
        var guard = (TransactionGuard)services
            .First(static service => service.ServiceType == typeof(TransactionGuard)).ImplementationInstance!;
        if (Mismatch is null)
        {
            guard.Wrap(expectsStorage);
        }
    }

    /// <summary>Says why the guard is not in place, with the remedy; null if it is.</summary>
    public string? FindProblem(IServiceProvider provider) =>
        Mismatch is not null
            ? $"The package Microsoft.Orleans.Transactions is not what CasPaxos expects: {Mismatch} Use version " +
                $"{OrleansCheck.Tested} of all packages of Orleans, or a newer CasPaxos.Orleans."
        : IsInUse(provider) ? null
        : "An INamedTransactionalStateStorageFactory without the guard was added after the last CASPaxos provider. " +
            "Add that factory and UseTransactions() before the providers.";

    /// <summary>Names the methods that only the interfaces have, or only the class; null if there are none.</summary>
    public static string? Compare(Type guard, params Type[] interfaces)
    {
        const BindingFlags Own = BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly;
        var different = guard.GetMethods(Own).Select(static method => $"{method}").ToHashSet();
        different.SymmetricExceptWith(
            interfaces.SelectMany(static one => one.GetMethods(Own)).Select(static method => $"{method}"));
        return different.Count == 0 ? null : $"These methods are new or gone: {string.Join("; ", different.Order())}.";
    }

    private static string? FindMismatch()
    {
        try
        {
            return CompareWithOrleans();
        }
        catch (Exception failure) when (failure is IOException or TypeLoadException or MissingMemberException)
        {
            return failure.Message;
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static string? CompareWithOrleans() =>
        Compare(typeof(GuardedCalls), typeof(ITransactionalResourceExtension), typeof(ITransactionManagerExtension))
        ?? Compare(typeof(GuardedStorageFactory), typeof(INamedTransactionalStateStorageFactory));

    /// <summary>Makes a service available under a key, with its lifetime.</summary>
    private static ServiceDescriptor Keyed(ServiceDescriptor service, object key) => service switch
    {
        { ImplementationInstance: { } instance } => new(service.ServiceType, key, instance),
        { ImplementationFactory: { } make } =>
            new(service.ServiceType, key, (provider, _) => make(provider), service.Lifetime),
        _ => new(service.ServiceType, key, service.ImplementationType!, service.Lifetime),
    };

    [MethodImpl(MethodImplOptions.NoInlining)]
    private ServiceDescriptor? FindFactory() => services.LastOrDefault(static service =>
        service.ServiceType == typeof(INamedTransactionalStateStorageFactory) && !service.IsKeyedService);

    /// <summary>A later factory may be a decorator of ours. That shows when it is made.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool IsInUse(IServiceProvider provider)
    {
        if (FindFactory() == _factory)
        {
            return true;
        }

        try
        {
            using var scope = provider.CreateScope();
            scope.ServiceProvider.GetService<INamedTransactionalStateStorageFactory>();
        }
        catch (Exception)
        {
            // The application's factory may need an activation. That must not stop the silo.
        }

        return _wasResolved;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Wrap(bool expectsStorage)
    {
        var inner = FindFactory();
        if (inner is null ? !expectsStorage : inner == _factory)
        {
            return;
        }

        var key = new object();
        services.Add(Keyed(
            inner ?? ServiceDescriptor.Transient<INamedTransactionalStateStorageFactory>(static provider =>
                new NamedTransactionalStateStorageFactory(provider.GetRequiredService<IGrainContextAccessor>())),
            key));
        services.TryAddSingleton<GuardedGrains>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IActivationWorkingSetObserver, GuardedGrains>(
            static provider => provider.GetRequiredService<GuardedGrains>()));
        services.Add(_factory = ServiceDescriptor.Transient<INamedTransactionalStateStorageFactory>(provider =>
        {
            _wasResolved = true;
            return new GuardedStorageFactory(
                provider.GetRequiredKeyedService<INamedTransactionalStateStorageFactory>(key),
                provider.GetRequiredService<IGrainContextAccessor>(),
                provider.GetRequiredService<GuardedGrains>());
        }));
    }
}

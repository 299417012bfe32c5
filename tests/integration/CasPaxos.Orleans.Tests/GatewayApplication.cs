using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Testing;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Services;

namespace CasPaxos.Orleans.Tests;

/// <summary>Two silos with guarded gateways, and for each a client that knows only this gateway.</summary>
public sealed class GatewayApplication : IAsyncLifetime
{
    /// <summary>With this key in the request context, a call seems to have been forwarded to the client.</summary>
    public const string Forwarded = "forwarded";

    /// <summary>With this key in the request context, a filter of the silo moves a call to the thread pool.</summary>
    public const string Moved = "moved";

    private TestCluster _cluster = null!;
    private IClusterClient[] _clients = [];

    internal static ClusterSpec Spec { get; } = new()
    {
        Store = new TestStore.Given(),
        Silos = 2,
        Configure = static silo =>
            silo.UseConnectionGuard().AddGrainService<EchoService>().AddOutgoingGrainCallFilter(MoveAsync),
    };

    public IServiceProvider Silo(int number) => _cluster[number];

    public IClusterClient Client(int number) => _clients[number];

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(Spec);
        _clients = await Task.WhenAll(_cluster.Silos.Select(silo =>
            _cluster.ConnectAsync(static client => client.AddIncomingGrainCallFilter(ForwardAsync), silo.Number)));
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    private static async Task MoveAsync(IOutgoingGrainCallContext call)
    {
        if (RequestContext.Get(Moved) is not null)
        {
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }

        await call.Invoke();
    }

    /// <summary>Adds the header that a silo adds when it forwards a call. No test can time a real one.</summary>
    private static Task ForwardAsync(IIncomingGrainCallContext call)
    {
        if (RequestContext.Get(Forwarded) is not null)
        {
            var message = call.GetType()
                .GetFields(System.Reflection.BindingFlags.Instance | System.Reflection.BindingFlags.NonPublic)
                .Single(field => field.FieldType.Name == "Message").GetValue(call)!;
            List<GrainAddressCacheUpdate> locations = [new(new GrainAddress { GrainId = call.TargetId }, null)];
            message.GetType().GetProperty("CacheInvalidationHeader")!.SetValue(message, locations);
        }

        return call.Invoke();
    }
}

/// <summary>An observer.</summary>
public interface IEchoObserver : IGrainObserver
{
    Task<object?> EchoAsync(object? value);

    Task<object?> ContextAsync(string key);

    Task<object> NestAsync(int depth);

    Task FailAsync();

    Task WaitAsync(CancellationToken cancellationToken);

    [OneWay]
    Task TellAsync(int number);
}

/// <summary>A grain.</summary>
public interface IEchoGrain : IGrainWithIntegerKey
{
    Task<object?> EchoAsync(object? value);

    Task<int> DepthAsync(object value);

    Task<object?> ContextAsync(string key);

    Task<object?> AskAsync(IEchoObserver observer, object value);

    IAsyncEnumerable<int> CountAsync(int count, CancellationToken cancellationToken = default);
}

/// <summary>A grain service.</summary>
public interface IEchoService : IGrainService
{
    Task<object?> AskAsync(IEchoObserver observer, object value);
}

public sealed class EchoObserver : IEchoObserver
{
    public System.Collections.Concurrent.ConcurrentQueue<int> Told { get; } = new();

    public TaskCompletionSource Waits { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TaskCompletionSource Cancelled { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Returns arrays in arrays. Each has the type object, which takes Orleans the most stack.</summary>
    public static object Nest(int depth) =>
        Enumerable.Range(0, depth).Aggregate((object)"end", (inner, _) => new[] { inner });

    public Task<object?> EchoAsync(object? value) => Task.FromResult(value);

    public Task<object?> ContextAsync(string key) => Task.FromResult<object?>(RequestContext.Get(key));

    public Task<object> NestAsync(int depth) => Task.FromResult(Nest(depth));

    public Task FailAsync() => throw new InvalidOperationException("The observer fails.");

    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        await using var registration = cancellationToken.Register(Cancelled.SetResult);
        Waits.SetResult();
        await Cancelled.Task;
        cancellationToken.ThrowIfCancellationRequested();
    }

    public Task TellAsync(int number)
    {
        Told.Enqueue(number);
        return Task.CompletedTask;
    }
}

public sealed class EchoGrain : Grain, IEchoGrain
{
    public Task<object?> EchoAsync(object? value) => Task.FromResult(value);

    public Task<int> DepthAsync(object value)
    {
        var depth = 0;
        for (; value is object[] outer; depth++)
        {
            value = outer[0];
        }

        return Task.FromResult(depth);
    }

    public Task<object?> ContextAsync(string key) => Task.FromResult<object?>(RequestContext.Get(key));

    public Task<object?> AskAsync(IEchoObserver observer, object value) => observer.EchoAsync(value);

    public async IAsyncEnumerable<int> CountAsync(
        int count, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        for (var number = 0; number < count; number++)
        {
            await Task.Yield();
            yield return number;
        }
    }
}

public sealed class EchoService(GrainId id, global::Orleans.Runtime.Silo silo, ILoggerFactory loggers)
    : GrainService(id, silo, loggers), IEchoService
{
    public Task<object?> AskAsync(IEchoObserver observer, object value) => observer.EchoAsync(value);
}

/// <summary>Has fields whose numbers do not fit into their tags.</summary>
[GenerateSerializer]
public sealed record WideValue([property: Id(0)] decimal First, [property: Id(9)] Guid Second)
{
    [Id(5000)]
    public Int128 Last { get; init; }
}

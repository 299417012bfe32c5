using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Direct;
using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;

namespace CasPaxos.Orleans.Connections;

/// <summary>
/// Keeps our outgoing filters away from the calls that they would only pass on. With any filter, Orleans takes a slower
/// path for each call.
/// </summary>
/// <param name="usual">Has only the application's filters.</param>
/// <param name="filtered">Also has <see cref="EarlyCalls"/> and <see cref="ClientCallRelay"/>.</param>
/// <param name="early">Null if the silo has none.</param>
internal sealed class CallRouter(IGrainReferenceRuntime usual, IGrainReferenceRuntime filtered, EarlyCalls? early)
    : IGrainReferenceRuntime
{
    public ValueTask<T?> InvokeMethodAsync<T>(
        GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        RuntimeOf(reference).InvokeMethodAsync<T>(reference, request, options);

    public ValueTask InvokeMethodAsync(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        RuntimeOf(reference).InvokeMethodAsync(reference, request, options);

    public void InvokeMethod(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        RuntimeOf(reference).InvokeMethod(reference, request, options);

    public object Cast(IAddressable grain, Type interfaceType) => usual.Cast(grain, interfaceType);

    private IGrainReferenceRuntime RuntimeOf(GrainReference target) =>
        early is { IsEarly: true } || GrainCallers.IsClient(target.GrainId) ? filtered : usual;
}

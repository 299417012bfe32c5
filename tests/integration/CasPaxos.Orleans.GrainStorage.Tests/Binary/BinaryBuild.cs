using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>
/// Reads and writes the binary state of one grain, with <see cref="BinaryStates"/> or a mutant of it. Two types stand
/// in for one type in two builds. If a payload names them, their aliases end with "-old" and "-new".
/// </summary>
internal sealed class BinaryBuild : IStateBuild
{
    private static readonly ServiceProvider Usual =
        new ServiceCollection().AddLogging().AddSerializer().BuildServiceProvider();

    private static readonly JsonGrainStorageSerializer Json = new(new OrleansJsonSerializer(Options.Create(
        new OrleansJsonSerializerOptions
        {
            JsonSerializerSettings = new() { TypeNameHandling = TypeNameHandling.All },
        })));

    private readonly object _states;
    private object? _kept;

    public BinaryBuild(Type? states = null, IServiceProvider? services = null)
    {
        _states = Activator.CreateInstance(states ?? typeof(BinaryStates), Json, services ?? Usual)!;
        Inspector = new((services ?? Usual).GetRequiredService<Serializer>());
    }

    public BinaryInspector Inspector { get; }

    public static string TextOf(GrainStateRecord record) => Encoding.UTF8.GetString(record.ToReadable().Span);

    public static GrainStateRecord Rename(GrainStateRecord record, string from, string to) => record with
    {
        Payload = Encoding.Latin1.GetBytes(
            Encoding.Latin1.GetString(record.Payload.Span).Replace(from, to, StringComparison.Ordinal)),
    };

    public GrainStateRecord Write(object state) => Write(state, format: 2);

    public GrainStateRecord Write(object state, int format)
    {
        var record = (GrainStateRecord)Call("Write", state.GetType(), state, null, null);
        var named = WireField.Parse(record.Payload).Flatten().Select(one => one.Type).Where(one => one?.Number > 0)
            .Distinct().OrderBy(one => one!.Number).Select(one => Inspector.FindType(one!)!);
        return format == 1 ? record with { Shape = FirstShapes.Of(named.Prepend(state.GetType())) } : record;
    }

    /// <summary>Writes the state that follows the one that was read last.</summary>
    public GrainStateRecord Rewrite(object state) =>
        (GrainStateRecord)Call("Write", state.GetType(), state, null, _kept);

    public T Read<T>(GrainStateRecord record) => (T)Read(typeof(T), record);

    public object Read(Type type, GrainStateRecord record)
    {
        var read = (ITuple)Call("Read", type, record);
        _kept = read[1];
        return read[0]!;
    }

    private object Call(string method, Type type, params object?[] arguments) => _states.GetType().GetMethod(method)!
        .MakeGenericMethod(type).Invoke(_states, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;
}

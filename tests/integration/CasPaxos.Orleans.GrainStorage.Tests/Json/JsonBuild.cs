using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>
/// Reads and writes the JSON state of one grain, with <see cref="DefaultJson"/> or a mutant of it. A type whose name
/// begins with "Noted" and one with "Plain" stand in for one type in two builds.
/// </summary>
internal sealed class JsonBuild(Type? json = null) : IStateBuild
{
    private readonly object _json = json is null
        ? DefaultJson.For(Orleans, Services)
        : Activator.CreateInstance(json, Orleans, Options.JsonSerializerSettings)!;

    private object? _carried;

    /// <summary>Of a silo that never starts, with the default settings.</summary>
    public static IServiceProvider Services { get; } = NewHost(static _ => { }).Services;

    /// <summary>What release 0.8 and Orleans' own providers use.</summary>
    public static IGrainStorageSerializer Orleans => Services.GetRequiredService<IGrainStorageSerializer>();

    private static OrleansJsonSerializerOptions Options =>
        Services.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>().Value;

    public static IHost NewHost(Action<HostApplicationBuilder> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(silo => silo.UseLocalhostClustering());
        builder.Services.AddSingleton<ITypeNameFilter, AsInAnApplication>();
        configure(builder);
        return builder.Build();
    }

    public static GrainStateRecord RecordOf(string json) => new(Cleared: false, null, Encoding.UTF8.GetBytes(json));

    public GrainStateRecord Write(object state) => Write(state, carried: null);

    public GrainStateRecord Rewrite(object state) => Write(state, _carried);

    public T Read<T>(GrainStateRecord record)
    {
        var own = Regex.Match($"{typeof(T)}", @"\b(Noted|Plain)").Value;
        var text = Regex.Replace(BinaryBuild.TextOf(record), @"(?<=Tests[.+](\w+\+)?)(Noted|Plain)", own);
        var read = (ITuple)Call("Read", typeof(T), RecordOf(text).Payload, true);
        _carried = read[1];
        return (T)read[0]!;
    }

    private GrainStateRecord Write(object state, object? carried) =>
        new(Cleared: false, null, (ReadOnlyMemory<byte>)Call("Write", state.GetType(), state, carried));

    private object Call(string method, Type type, params object?[] arguments) => _json.GetType()
        .GetMethods().Single(one => one.Name == method)
        .MakeGenericMethod(type).Invoke(_json, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;

    /// <summary>The classes of these tests need no attribute, except those whose names say that they lack it.</summary>
    private sealed class AsInAnApplication : ITypeNameFilter
    {
        public bool? IsTypeNameAllowed(string typeName, string assemblyName) =>
            typeName.Contains("Unlisted", StringComparison.Ordinal) ? false
            : typeName.StartsWith(typeof(JsonBuild).Namespace!, StringComparison.Ordinal) ? true
            : null;
    }
}

using System.Buffers;
using System.IO.Pipelines;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;

namespace CasPaxos.Orleans.Connections;

/// <summary>
/// Writes and reads messages with the code of the loaded Orleans. Its types are internal, so they are used by name.
/// </summary>
/// <remarks>It is not sealed, so that tests can stand in for an Orleans with another format.</remarks>
#pragma warning disable CA1852
internal class OrleansWire(IServiceProvider services)
#pragma warning restore CA1852
{
    /// <summary>The assembly with Orleans' messaging.</summary>
    public static Assembly Core { get; } = typeof(IClusterClient).Assembly;

    private object Serializer => field ??= services.GetRequiredService(Find("Messaging.MessageSerializer"));

    /// <summary>The flags that say which optional fields a header has.</summary>
    public static IEnumerable<uint> FieldFlags() => Find("Message+MessageFlags")
        .GetFields(BindingFlags.Public | BindingFlags.Static)
        .Where(flag => flag.Name.StartsWith("Has", StringComparison.Ordinal))
        .Select(flag => Convert.ToUInt32(flag.GetRawConstantValue(), null));

    /// <summary>Returns a property of a message; null for none.</summary>
    public static object? Get(object message, string name) => Property(message, name).GetValue(message);

    /// <summary>Writes a whole message with these properties. Values of enumerations are given by name.</summary>
    public virtual byte[] Write(long id, params (string Name, object? Value)[] properties)
    {
        var message = Create("Message", [("Id", Activator.CreateInstance(Find("CorrelationId"), id)), .. properties]);
        var pipe = new Pipe();
        Call("Write", [pipe.Writer, message]);
        pipe.Writer.Complete();
        pipe.Reader.TryRead(out var written);
        var bytes = written.Buffer.ToArray();
        pipe.Reader.Complete();
        return bytes;
    }

    /// <summary>Reads a whole message.</summary>
    public object Read(byte[] bytes)
    {
        object?[] arguments = [new ReadOnlySequence<byte>(bytes), null];
        Call("TryRead", arguments);
        return arguments[1] ?? throw new FormatException("Orleans takes a whole message for a part of one.");
    }

    /// <summary>Writes the preamble of a connection, without its length.</summary>
    public byte[] WritePreamble(params (string Name, object? Value)[] properties)
    {
        var preamble = Create("Messaging.ConnectionPreamble", properties);
        var serializer = services.GetRequiredService(typeof(Serializer<>).MakeGenericType(preamble.GetType()));
        return (byte[])serializer.GetType().GetMethod(nameof(Serializer<>.SerializeToArray))!
            .Invoke(serializer, BindingFlags.DoNotWrapExceptions, null, [preamble], null)!;
    }

    private void Call(string name, object?[] arguments) =>
        (Serializer.GetType().GetMethod(name) ?? throw new MissingMethodException(Serializer.GetType().Name, name))
            .Invoke(Serializer, BindingFlags.DoNotWrapExceptions, null, arguments, null);

    private static object Create(string type, (string Name, object? Value)[] properties)
    {
        var created = Activator.CreateInstance(Find(type))!;
        foreach (var (name, value) in properties)
        {
            var property = Property(created, name);
            property.SetValue(
                created,
                property.PropertyType.IsEnum && value is string text ? Enum.Parse(property.PropertyType, text) : value);
        }

        return created;
    }

    private static PropertyInfo Property(object of, string name) =>
        of.GetType().GetProperty(name) ?? throw new MissingMemberException(of.GetType().Name, name);

    private static Type Find(string name) => Core.GetType($"Orleans.Runtime.{name}", throwOnError: true)!;
}

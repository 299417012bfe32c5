using System.Collections;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Reflection;

namespace CasPaxos.Orleans.Storage;

/// <summary>Lists the items of one class of collections, and makes such a collection from items.</summary>
internal abstract class CollectionItems
{
    /// <summary>True if the class has a constructor or a factory that a read can use.</summary>
    public abstract bool CanCreate { get; }

    /// <summary>True if an empty collection can be created first, and be filled afterwards.</summary>
    public abstract bool IsMutable { get; }

    /// <summary>The ordinary collections with these items, the closest one first.</summary>
    public abstract Type[] StandIns { get; }

    public static CollectionItems Of(Type collection, Type? key, Type item) =>
        (CollectionItems)Activator.CreateInstance(
            key is null ? typeof(OfList<>).MakeGenericType(item) : typeof(OfDictionary<,>).MakeGenericType(key, item),
            collection)!;

    /// <summary>Only the items of a dictionary have keys.</summary>
    public abstract IEnumerable<KeyValuePair<object?, object?>> List(object collection);

    public abstract bool CanFill(object collection);

    public abstract void Clear(object collection);

    /// <summary>Returns an empty collection. Unless the class is mutable, it only gathers the items.</summary>
    public abstract object Begin(object? comparer);

    public abstract void Add(object collection, object? key, object? value);

    /// <summary>Returns the collection for what <see cref="Begin"/> has returned.</summary>
    public abstract object End(object begun, object? comparer);

    private abstract class Typed<T, TBuffer> : CollectionItems
        where TBuffer : ICollection<T>, new()
    {
        private readonly Type _type;
        private readonly ConstructorInvoker? _empty;
        private readonly Func<TBuffer, object?, object>? _create;

        protected Typed(Type type, Func<TBuffer, object?, object>? special)
        {
            _type = type;
            if (type is { IsAbstract: false, IsValueType: false } && type.IsAssignableTo(typeof(ICollection<T>))
                && type.GetConstructor(GeneratedMembers.Declared, []) is { } empty
                && !((ICollection<T>)empty.Invoke(null)).IsReadOnly)
            {
                _empty = ConstructorInvoker.Create(empty);
            }

            _create = special ?? FindImmutableFactory(type) ?? FindConstructor(type);
        }

        public override bool CanCreate => IsMutable || _create is not null;

        public override bool IsMutable => _empty is not null;

        public override bool CanFill(object collection) => collection is ICollection<T> { IsReadOnly: false };

        public override void Clear(object collection) => ((ICollection<T>)collection).Clear();

        public override object Begin(object? comparer)
        {
            if (_empty is null)
            {
                return new TBuffer();
            }

            // A class of the application chooses its comparer itself, and may begin with items.
            var created = comparer is null || !StateLayout.IsLibrary(_type)
                ? _empty.Invoke()
                : Activator.CreateInstance(_type, comparer)!;
            Clear(created);
            return created;
        }

        public override object End(object begun, object? comparer) =>
            IsMutable ? begun : _create!((TBuffer)begun, comparer);

        private static Func<TBuffer, object?, object>? FindImmutableFactory(Type type)
        {
            var factories = type.Namespace == typeof(ImmutableArray).Namespace && !type.IsNested
                ? type.Assembly.GetType($"{type.Namespace}.{type.Name.Split('`')[0]}")?.GetMethods() ?? []
                : [];

            // Only sets and dictionaries have an overload whose first parameter is a comparer.
            var longest = factories
                .Where(static one => one.Name == nameof(ImmutableArray.CreateRange) && one.GetParameters()
                    is [.., { Name: "items", ParameterType.IsInterface: true }] and { Length: <= 2 })
                .MaxBy(static one => one.GetParameters().Length)?.MakeGenericMethod(type.GenericTypeArguments);
            return longest is null ? null
                : longest.GetParameters() is [_] ? (items, _) => longest.Invoke(null, [items])!
                : (items, comparer) => longest.Invoke(null, [comparer, items])!;
        }

        private static Func<TBuffer, object?, object>? FindConstructor(Type type) =>
            !type.IsAbstract && Array.Find(type.GetConstructors(), TakesItems) is { } constructor
                ? (items, _) => constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, [items], null)
                : null;

        private static bool TakesItems(ConstructorInfo constructor) =>
            constructor.GetParameters() is [{ ParameterType: var type }] && type != typeof(object)
            && type.IsAssignableFrom(typeof(TBuffer));
    }

    private sealed class OfList<T>(Type type) : Typed<T, List<T>>(type, FindFactory(type))
    {
        /// <summary>A stack lists its top first, and is created from its bottom.</summary>
        private readonly bool _isStack = GeneratedMembers.LevelsOf(type).Exists(static level =>
            StateLayout.IsLibrary(level) && level.Name is "Stack`1" or "ConcurrentStack`1" or "ImmutableStack`1");

        public override Type[] StandIns { get; } = type.IsAssignableTo(typeof(IReadOnlySet<T>))
            ? [typeof(HashSet<T>)]
            : [typeof(List<T>), typeof(HashSet<T>)];

        public override IEnumerable<KeyValuePair<object?, object?>> List(object collection)
        {
            foreach (var item in (IEnumerable)collection)
            {
                yield return new(null, item);
            }
        }

        public override void Add(object collection, object? key, object? value) =>
            ((ICollection<T>)collection).Add((T)value!);

        public override object End(object begun, object? comparer)
        {
            if (_isStack)
            {
                ((List<T>)begun).Reverse();
            }

            return base.End(begun, comparer);
        }

        private static Func<List<T>, object?, object>? FindFactory(Type type) =>
            type == typeof(T[]) ? static (items, _) => items.ToArray()
            : type == typeof(FrozenSet<T>) ? static (items, by) => items.ToFrozenSet((IEqualityComparer<T>?)by)
            : null;
    }

    private sealed class OfDictionary<TKey, TValue>(Type type)
        : Typed<KeyValuePair<TKey, TValue>, Dictionary<TKey, TValue>>(type, FindFactory(type))
        where TKey : notnull
    {
        public override Type[] StandIns { get; } = [typeof(Dictionary<TKey, TValue>)];

        public override IEnumerable<KeyValuePair<object?, object?>> List(object collection) =>
            ((IEnumerable<KeyValuePair<TKey, TValue>>)collection)
            .Select(static one => new KeyValuePair<object?, object?>(one.Key, one.Value));

        public override void Add(object collection, object? key, object? value) =>
            ((IDictionary<TKey, TValue>)collection)[(TKey)key!] = (TValue)value!;

        private static Func<Dictionary<TKey, TValue>, object?, object>? FindFactory(Type type) =>
            type == typeof(FrozenDictionary<TKey, TValue>)
                ? static (items, by) => items.ToFrozenDictionary((IEqualityComparer<TKey>?)by)
                : null;
    }
}

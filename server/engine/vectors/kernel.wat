;; The SIMD kernel of vector search. kernel.ts describes its parameters and has the same computation in plain code.
;; `node scripts/vector-kernel.ts` compiles this file into kernel-bytes.ts.
(module
  (memory (export "memory") 1)

  ;; Sums the table entries that the codes of 16 vectors select. One byte of a code selects from two tables of 16 entries.
  (func $bits (param $codes i32) (param $query i32) (param $end i32) (param $out i32) (param $nibble v128)
    (local $a v128) (local $b v128) (local $sum v128) (local $both v128) (local $odd v128)
    (loop $next
      (local.set $a (v128.load (local.get $codes)))
      (local.set $b (v128.load offset=16 (local.get $codes)))
      ;; An entry is at most 63, so four of them fit into a byte.
      (local.set $sum
        (i8x16.add
          (i8x16.add
            (i8x16.relaxed_swizzle (v128.load (local.get $query))
              (v128.and (local.get $a) (local.get $nibble)))
            (i8x16.relaxed_swizzle (v128.load offset=16 (local.get $query))
              (v128.and (i16x8.shr_u (local.get $a) (i32.const 4)) (local.get $nibble))))
          (i8x16.add
            (i8x16.relaxed_swizzle (v128.load offset=32 (local.get $query))
              (v128.and (local.get $b) (local.get $nibble)))
            (i8x16.relaxed_swizzle (v128.load offset=48 (local.get $query))
              (v128.and (i16x8.shr_u (local.get $b) (i32.const 4)) (local.get $nibble))))))
      (local.set $both (i16x8.add (local.get $both) (local.get $sum)))
      (local.set $odd (i16x8.add (local.get $odd) (i16x8.shr_u (local.get $sum) (i32.const 8))))
      (local.set $codes (i32.add (local.get $codes) (i32.const 32)))
      (br_if $next (i32.ne (local.tee $query (i32.add (local.get $query) (i32.const 64))) (local.get $end))))
    ;; Removing the odd bytes leaves the sums of the even ones, which belong to the first eight vectors.
    (local.set $sum (i16x8.sub (local.get $both) (i16x8.shl (local.get $odd) (i32.const 8))))
    (v128.store (local.get $out) (f32x4.convert_i32x4_s (i32x4.extend_low_i16x8_u (local.get $sum))))
    (v128.store offset=16 (local.get $out) (f32x4.convert_i32x4_s (i32x4.extend_high_i16x8_u (local.get $sum))))
    (v128.store offset=32 (local.get $out) (f32x4.convert_i32x4_s (i32x4.extend_low_i16x8_u (local.get $odd))))
    (v128.store offset=48 (local.get $out) (f32x4.convert_i32x4_s (i32x4.extend_high_i16x8_u (local.get $odd)))))

  ;; Sums (x - a q)(a x - q) for 16 vectors, four at a time. That is the squared distance if a is 1, and the negated
  ;; product if a is 0.
  (func $floats (param $codes i32) (param $query i32) (param $end i32) (param $out i32) (param $a v128)
    (local $at i32) (local $x v128) (local $q v128) (local $sum v128)
    (loop $quarter
      (local.set $at (local.get $query))
      (local.set $sum (v128.const i32x4 0 0 0 0))
      (loop $next
        (local.set $x (v128.load (local.get $codes)))
        (local.set $q (v128.load32_splat (local.get $at)))
        (local.set $sum
          (f32x4.add (local.get $sum)
            (f32x4.mul
              (f32x4.sub (local.get $x) (f32x4.mul (local.get $a) (local.get $q)))
              (f32x4.sub (f32x4.mul (local.get $a) (local.get $x)) (local.get $q)))))
        (local.set $codes (i32.add (local.get $codes) (i32.const 16)))
        (br_if $next (i32.ne (local.tee $at (i32.add (local.get $at) (i32.const 4))) (local.get $end))))
      (v128.store (local.get $out) (local.get $sum))
      (br_if $quarter (i32.and (local.tee $out (i32.add (local.get $out) (i32.const 16))) (i32.const 63)))))

  (func (export "scan")
    (param $mode i32) (param $factors i32) (param $codes i32) (param $length i32) (param $blocks i32)
    (param $weight f32) (param $step f32) (param $low f32) (param $limit f32)
    (result i32)
    (local $block i32) (local $out i32) (local $end i32) (local $at i32) (local $found i32) (local $bound v128)
    (local $query i32) (local $continues i32) (local $sum v128)
    (local.set $continues (i32.sub (i32.const 0) (i32.gt_u (local.get $mode) (i32.const 2))))
    (local.set $end (i32.shl (local.get $length) (i32.const 2)))
    (local.set $query
      (i32.add (i32.const 2048)
        (i32.and (i32.mul (local.get $end) (i32.sub (local.get $mode) (i32.const 2))) (local.get $continues))))
    (local.set $end (i32.add (local.get $query) (local.get $end)))
    (loop $blocks
      (local.set $block (i32.ctz (local.get $blocks)))
      (local.set $out (i32.shl (local.get $block) (i32.const 6)))
      (local.set $at (i32.mul (local.get $block) (local.get $length)))
      (if (i32.ge_u (local.get $mode) (i32.const 2))
        (then
          (call $bits (i32.add (local.get $codes) (i32.shl (local.get $at) (i32.const 1)))
            (local.get $query) (local.get $end) (local.get $out)
            ;; Every byte is 15. A computed value stays in a register, and a constant would be rebuilt in the loop.
            (i8x16.splat (i32.or (local.get $mode) (i32.const 15)))))
        (else
          (call $floats (i32.add (local.get $codes) (i32.shl (local.get $at) (i32.const 6)))
            (local.get $query) (local.get $end) (local.get $out) (f32x4.splat (f32.convert_i32_s (local.get $mode))))))
      (loop $quarter
        (local.set $at (i32.add (local.get $factors) (local.get $out)))
        (local.set $sum
          (f32x4.add (v128.load (local.get $out))
            (v128.and (v128.load offset=1024 (local.get $out)) (i32x4.splat (local.get $continues)))))
        (v128.store offset=1024 (local.get $out) (local.get $sum))
        (local.set $bound
          (f32x4.add
            (f32x4.mul (f32x4.splat (local.get $weight)) (v128.load offset=1024 (local.get $at)))
            (f32x4.mul (v128.load (local.get $at))
              (f32x4.add
                (f32x4.mul (f32x4.splat (local.get $step)) (local.get $sum))
                (f32x4.splat (local.get $low))))))
        ;; This turns an overflow into NaN.
        (local.set $bound (f32x4.add (local.get $bound) (f32x4.sub (local.get $bound) (local.get $bound))))
        (v128.store (local.get $out) (local.get $bound))
        (local.set $found
          (i32.or (local.get $found)
            (i32.shl
              (i32.eqz (i32x4.all_true (f32x4.gt (local.get $bound) (f32x4.splat (local.get $limit)))))
              (local.get $block))))
        (br_if $quarter (i32.and (local.tee $out (i32.add (local.get $out) (i32.const 16))) (i32.const 63))))
      (br_if $blocks (local.tee $blocks (i32.and (local.get $blocks) (i32.sub (local.get $blocks) (i32.const 1))))))
    (local.get $found)))

/** It follows the refusal of a password, because no editor shows this cause. */
export const WHITE_SPACE_HINT = '(trailing white space is a possible cause)';
